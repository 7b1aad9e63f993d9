"""The tests and benchmarks in Python. `Tests/System/long` and `Tests/Benchmarks/run` start them."""
