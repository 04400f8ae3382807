"""NumPy and pandas values as plain Python values and back, without importing either library."""

from __future__ import annotations

import sys
from typing import Any


def is_array_type(kind: object) -> bool:
    """Whether it is a type of NumPy or pandas that has no counterpart in Python."""
    try:
        return isinstance(kind, type) and issubclass(kind, _scalar_types() + _container_types())
    except AttributeError:
        # Another thread is still importing the library.
        return False


def is_container(value: object) -> bool:
    return is_array_type(type(value)) and isinstance(value, _container_types())


def to_plain(value: Any) -> Any:
    """One level of the value. Its items may need this again. Raises `ValueError`."""
    numpy, pandas = sys.modules["numpy"], sys.modules.get("pandas")
    if isinstance(value, numpy.ndarray):
        if value.ndim == 0:
            return None if value is numpy.ma.masked else value[()]
        # `tolist` turns times into bare numbers, and drops the names of fields.
        return list(value) if value.dtype.kind in "mMV" else value.tolist()
    if isinstance(value, numpy.generic):
        return _numpy_scalar(value)
    assert pandas is not None, "the value is of one of the two libraries"
    if isinstance(value, pandas.DataFrame):
        return _rows(value)
    if isinstance(value, pandas.Series) and _has_labels(value):
        return value.to_dict() if _is_record(value) else _rows(_as_frame(value))
    if is_container(value):
        return list(value)
    return None if pandas.isna(value) else str(value)


def from_plain(value: Any, kind: Any, original: Any) -> Any:
    """A `kind` with the column types of `original`. The caller checks that it says the same."""
    numpy, pandas = sys.modules["numpy"], sys.modules.get("pandas")
    before: Any = original if isinstance(original, kind) else None
    if issubclass(kind, numpy.ndarray):
        # The type of an array of strings has their length.
        is_typed = before is not None and before.dtype.kind not in "SU"
        return numpy.array(value, dtype=before.dtype if is_typed else None)
    if pandas is None or not issubclass(kind, _container_types()):
        return kind(value)
    if issubclass(kind, pandas.DataFrame):
        return pandas.DataFrame(value) if before is None else _frame(value, before)
    if before is None:
        return kind(value)
    if not isinstance(before, pandas.Series):
        return (pandas.Index if isinstance(before, pandas.Index) else pandas.array)(
            value, dtype=before.dtype
        )
    if _has_labels(before) and not _is_record(before):
        return _frame(value, _as_frame(before)).iloc[:, 0].rename(before.name)
    return pandas.Series(value, dtype=before.dtype, name=before.name)


def _scalar_types() -> tuple[type, ...]:
    numpy, pandas = sys.modules.get("numpy"), sys.modules.get("pandas")
    found = () if numpy is None else (numpy.generic,)
    if pandas is None:
        return found
    return (*found, type(pandas.NA), type(pandas.NaT), pandas.Period, pandas.Interval)


def _container_types() -> tuple[type, ...]:
    numpy, pandas = sys.modules.get("numpy"), sys.modules.get("pandas")
    found = () if numpy is None else (numpy.ndarray,)
    if pandas is None:
        return found
    extension = pandas.api.extensions.ExtensionArray
    return (*found, pandas.DataFrame, pandas.Series, pandas.Index, extension)


def _numpy_scalar(value: Any) -> Any:
    numpy, kind = sys.modules["numpy"], value.dtype.kind
    if kind in "mM" and numpy.isnat(value):
        return None
    if kind == "M":
        return str(value)
    if kind == "m":
        return value / numpy.timedelta64(1, "s")
    if value.dtype.names:
        return {name: value[name] for name in value.dtype.names}
    return float(value) if kind == "f" else value.item()


def _has_labels(table: Any) -> bool:
    """Whether the index says more than the order of the rows. A function may write by it."""
    positions = sys.modules["pandas"].RangeIndex(len(table))
    return any(name is not None for name in table.index.names) or not table.index.equals(positions)


def _is_record(series: Any) -> bool:
    """Whether it is like one row of a frame."""
    index = series.index
    return bool(index.is_unique and index.name is None and index.inferred_type == "string")


def _as_frame(series: Any) -> Any:
    return series.to_frame("value" if series.name is None else series.name)


def _flat(frame: Any) -> Any:
    """The frame with its index as its first columns, and with one level of column names."""
    if frame.columns.nlevels > 1:
        joined = [".".join(filter(None, map(str, levels))) for levels in frame.columns]
        frame = frame.set_axis(joined, axis="columns")
    if not _has_labels(frame):
        return frame
    taken, names = set(frame.columns), []
    for name in frame.index.names:
        name = "index" if name is None else name
        while name in taken:
            name = f"_{name}"
        taken.add(name)
        names.append(name)
    return frame.rename_axis(names).reset_index()


def _rows(frame: Any) -> Any:
    flat = _flat(frame)
    if not flat.columns.is_unique:
        raise ValueError("two columns have the same name")
    return flat.to_dict("records")


def _frame(rows: Any, original: Any) -> Any:
    flat = _flat(original)
    frame = sys.modules["pandas"].DataFrame(rows, columns=[str(name) for name in flat.columns])
    frame = frame.set_axis(flat.columns, axis="columns").astype(flat.dtypes.to_dict())
    if _has_labels(original):
        labels = list(flat.columns[: original.index.nlevels])
        frame = frame.set_index(labels).rename_axis(original.index.names)
    return frame.set_axis(original.columns, axis="columns")
