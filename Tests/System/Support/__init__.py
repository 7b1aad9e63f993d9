"""What tests and benchmarks share: processes, clusters, clients and workloads."""
