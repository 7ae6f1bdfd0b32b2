global using Xunit;
using Xunit.Sdk;
using Xunit.v3;

// Tests with real nodes mostly wait. Four at a time keep two processors busy. More would not be faster.
[assembly: Parallelization(Mode = ParallelMode.Collections, MaxThreads = 4)]
