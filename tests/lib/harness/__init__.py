"""What the Python tests and benchmarks share. Each of their folders has a link to this package, so they run from anywhere."""
