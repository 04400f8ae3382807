"""Adapters for agent frameworks, one module each; importing one needs its framework.

A framework's own approval only wakes a run. First run or resumed, a tool call goes to the gate
under the same key, and the gate decides.
"""

from ._tool_call import Target, ToolHold

__all__ = ["Target", "ToolHold"]
