using Gache.Cli;
using Gache.Cli.CommandLine;
using Gache.Cli.StandIn;
using Gache.Cli.Terminals;

// The command of a lock inherits the umask of its caller.
if (args is not ["lock", ..]) StandardStreams.SetUmask();
if (RedisServerProgram.ArgumentsOf(args) is { } ofRedis) return await RedisServerProgram.RunAsync(ofRedis).ConfigureAwait(false);
if (NodeProgram.IsMeant(args)) return await NodeProgram.RunAsync(args).ConfigureAwait(false);
if (args is [BenchProgram.Name, ..]) return BenchProgram.Become(args, Terminal.OfProcess());

InheritedSignals.Reset();
return await GacheCommand.RunAsync(args, Terminal.OfProcess(), TimeProvider.System).ConfigureAwait(false);
