global using Xunit;
using Xunit.Sdk;
using Xunit.v3;

// Browsers and traced nodes need much of a processor. Two tests at a time leave them enough of a machine with two.
[assembly: Parallelization(Mode = ParallelMode.Collections, MaxThreads = 2)]
