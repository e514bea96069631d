"""Iterators whose values a call has taken, but not appended.

A call that is repeated with such an iterator would find it empty, and succeed without the values. The record is
shared by all clients, because the repetition may use a new one. It needs no lock, which a fork could leave held.
"""

from __future__ import annotations

import weakref
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Callable, Iterable, Iterator

HELD = 1024  # of the iterators without weak references, such as a map, only so many are remembered
USED_UP = "an earlier call took the values of this iterator, and has not succeeded; pass them again in a list"


@dataclass
class Use:
    reference: object  # to the iterator, so that no other object gets its id while the use is recorded
    reached_end: bool = False


# By the id of the iterator.
_weak: dict[int, Use] = {}
_held: dict[int, Use] = {}


@contextmanager
def taking(values: Iterable[object], encode: Callable[[Iterable[object]], list[bytes]]) -> Iterator[list[bytes]]:
    """Encodes the values for the call in its block. It raises ValueError if an earlier call has lost some of them."""
    if not isinstance(values, Iterator):
        yield encode(values)
        return
    key = id(values)
    earlier = _weak.get(key) or _held.get(key)
    if earlier and not earlier.reached_end:
        raise ValueError(USED_UP)
    use = _record(values)  # before the call, because a cancelled task may notice that only after the repetition
    texts = encode(values)
    use.reached_end = True
    if earlier and not texts:  # otherwise it was rewound, like a database cursor that is executed again
        raise ValueError(USED_UP)
    yield texts
    _weak.pop(key, None)
    _held.pop(key, None)


def _record(values: Iterator[object]) -> Use:
    key = id(values)
    with suppress(TypeError):
        use = Use(weakref.ref(values, lambda _: _weak.pop(key, None)))
        _weak[key] = use
        return use
    use = Use(values)
    _held[key] = use
    for oldest in list(_held)[:-HELD]:
        _held.pop(oldest, None)
    return use
