"""Seeded stories that check, for every entrance, that one write has one effect at the target."""
