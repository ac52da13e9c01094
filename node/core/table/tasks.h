// Which tasks a change of a definition needs, and what the end of a task changes in the definition.
#pragma once

#include <optional>
#include <vector>

#include "node/core/table/layout.h"

namespace dynamo::table {

// Also notes the revision in `after`, which is nullptr if the table is gone.
std::vector<Task> TasksOfChange(const Layout& layout, Revision revision, const Definition& before, Definition* after);

// False: the task's table or index is gone, or a later change has replaced the task.
bool IsWanted(const Task& task, const Definition& definition);
// nullopt: the name is free. The task is wanted.
std::optional<Definition> AfterTask(const Task& task, Definition definition);

}  // namespace dynamo::table
