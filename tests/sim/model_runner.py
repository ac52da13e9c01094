"""Runs a random model with all its rules, and without each one."""

from __future__ import annotations

import collections
from collections.abc import Callable, Mapping

# Gets a seed, the omitted rule or "", and the counts of what it has judged. A violation is an AssertionError.
Run = Callable[[int, str, collections.Counter[str]], None]


def violation_in(run: Run, seed: int, omitted: str, counts: collections.Counter[str]) -> str | None:
    try:
        run(seed, omitted, counts)
    except AssertionError as violation:
        return f"seed {seed}: {violation}"
    return None


def check(run: Run, seeds: int, searches: Mapping[str, range]) -> int:
    """`searches` has, for each rule, the seeds among which its omission must fail. Returns the exit code."""
    holding, found = set(range(seeds)), 0
    for rule, searched in searches.items():
        how = None
        for seed in searched:
            if how := violation_in(run, seed, rule, collections.Counter()):
                holding.add(seed)  # It must hold with the rule.
                found += 1
                break
        print(f"without {rule}: {how or 'NOT FOUND'}", flush=True)
    counts: collections.Counter[str] = collections.Counter()
    violation = next(filter(None, (violation_in(run, seed, "", counts) for seed in sorted(holding))), None)
    judged = f" ({', '.join(f'{count} {what}' for what, count in sorted(counts.items()))})" if counts else ""
    print(violation or f"{len(holding)} seeds hold{judged}; {found} of {len(searches)} omissions are found")
    return 0 if violation is None and found == len(searches) else 1
