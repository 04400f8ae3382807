"""Gates for tests: `DevGate` runs the real one, `FakeGate` needs no binary.

With pytest they are the fixtures `qgate`, `qgate_factory` and `fake_qgate`.
"""

from .base import LocalGate
from .dev import DevGate
from .fake import FakeGate

__all__ = ["DevGate", "FakeGate", "LocalGate"]
