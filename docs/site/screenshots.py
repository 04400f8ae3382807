"""Renews the screenshots in docs/images from browser tests. `make docs-images` runs it."""

import os
import subprocess
import tempfile
from pathlib import Path

from PIL import Image

ROOT = Path(__file__).resolve().parents[2]
TEST = [
    "--test-name-pattern=an overwritten CRM|wrong writes|a group marks a typo",
    "changes.test.mjs",
    "intent-records.test.mjs",
    "undo.test.mjs",
]

# For each image: the test's screenshot, and the left, top, right and bottom of the part to keep.
# Look at the results after a change to the page's layout.
IMAGES = {
    "review.png": ("intent-held-light.png", (0, 0, 1280, 756)),
    "preview.png": ("intent-held-light.png", (36, 928, 840, 1208)),
    "approve.png": ("intent-approve-light.png", (220, 33, 1060, 767)),
    "group.png": ("change-group-light.png", (0, 0, 1280, 800)),
    "undo.png": ("undo-plan-light.png", (0, 0, 1280, 615)),
}


def main() -> None:
    with tempfile.TemporaryDirectory() as shots:
        environment = os.environ | {"QGATE_SHOTS": shots}
        subprocess.run([ROOT / "scripts/test-browser", *TEST], env=environment, check=True)
        for name, (shot, box) in IMAGES.items():
            with Image.open(Path(shots, shot)) as image:
                # A palette keeps the files small, since every version stays in the repository.
                small = image.crop(box).quantize(method=Image.Quantize.MAXCOVERAGE, kmeans=1)
                small.save(ROOT / "docs/images" / name, optimize=True)


if __name__ == "__main__":
    main()
