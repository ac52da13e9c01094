// Settings of jemalloc, so that memory which a node has freed does not add up to more than its budget. They have no
// effect with another allocator. A program that uses any of them gets no transparent huge pages.
#pragma once

namespace dynamo {

// jemalloc keeps freed memory for some seconds in the arena that it came from, and gives each thread another arena. So
// large reads in a row would each take new memory, on the next reader thread. This gives all readers one arena.
void UseArenaOfReaders();

// Returns that memory to the system also while no thread uses its arena.
void ReturnFreedMemoryInTheBackground();
// Returns all of it now.
void ReturnFreedMemory();

}  // namespace dynamo
