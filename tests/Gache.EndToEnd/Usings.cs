global using Xunit;
using Xunit.Sdk;
using Xunit.v3;

// Tests with real nodes mostly wait, and each has nodes of its own. LoadLimit lets fewer than eight run on a busy machine.
[assembly: Parallelization(Mode = ParallelMode.All, MaxThreads = 8)]

// Real processes take much time. The short form has those of the promises, the released data and the README.
[assembly: Gache.Tests.ThoroughByDefault]
