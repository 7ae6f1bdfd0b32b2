// The scenarios of the libraries for .NET. The arguments are [user:password@]host:port for each of two application servers.
// tests/Gache.Outside/Libraries/DESIGN.md describes what the test expects of this program.
using Gache.RedisLibraries;

// The trials of queues and of search share this program, which saves builds.
if (args is ["hangfire"]) HangfireJobs.Run();
if (args is ["hangfire-backlog", string step]) return HangfireBacklog.Run(step);
if (args is ["search", string url]) return SearchSteps.Run(new Uri(url));

(string Name, Func<LibraryScenario, Task> Play)[] plays =
[
    ("DistributedLock is taken in turns", scenario => LockScenarios.TakeTurnsAsync(scenario, LockScenarios.DistributedLock)),
    ("DistributedLock is renewed", scenario => LockScenarios.HoldAsync(scenario, LockScenarios.DistributedLock)),
    ("RedLock.net is taken in turns", scenario => LockScenarios.TakeTurnsAsync(scenario, LockScenarios.RedLockNet)),
    ("RedLock.net is renewed", scenario => LockScenarios.HoldAsync(scenario, LockScenarios.RedLockNet)),
    ("SignalR", SignalRScenario.PlayAsync),
    ("FusionCache", FusionCacheScenario.PlayAsync),
    ("the output cache", OutputCacheScenario.PlayAsync),
];

LibraryScenario[] scenarios = [.. plays.Select(play => new LibraryScenario(play.Name, args))];
Task<bool>[] results = [.. scenarios.Zip(plays, (scenario, play) => Task.Run(() => scenario.RunAsync(play.Play)))];
await Task.WhenAll(scenarios.Select(scenario => scenario.Started));
Console.WriteLine("started");
return (await Task.WhenAll(results)).All(hasPassed => hasPassed) ? 0 : 1;
