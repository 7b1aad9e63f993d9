"""The tests and benchmarks in Python. `Tests/long` and `Tests/Benchmarks/run` start them."""
