using System.Globalization;
using System.Runtime.InteropServices;
using Gache.Client;
using Gache.Examples;

// Each example is one file; this one only reads the command line. ../README.md explains the examples.
using var stop = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
try
{
    using var gache = new GacheClient(Settings.Client);
    return await (args switch
    {
        ["lock", var name, .. { Length: > 0 } command] => LockExample.RunAsync(gache, name, command, stop.Token),
        ["once-a-day", var name, .. { Length: > 0 } command] => OnceExample.RunAsync(gache, name, command, stop.Token),
        ["leader", var name, var myself] => LeaderExample.RunAsync(gache, name, myself, stop.Token),
        ["rate-limit", var name, var limit, var window] when long.TryParse(limit, CultureInfo.InvariantCulture, out long max)
            && Settings.ParseTime(window) is { } time => RateLimitExample.RunAsync(gache, name, max, time, stop.Token),
        ["config", var key] => ConfigExample.RunAsync(gache, key, stop.Token),
        ["queue", "add", var name, { Length: > 0 } job] => new QueueExample(gache, name, stop.Token).AddAsync(job),
        ["queue", "work", var name] => new QueueExample(gache, name, stop.Token).WorkAsync(Settings.Idle),
        _ => Task.FromResult(Usage()),
    });
}
catch (OperationCanceledException)
{
    return args[0] == "once-a-day" ? 130 : 0; // 0 would mean that the job is done
}
catch (Exception failure) when (failure is GacheException or ArgumentException)
{
    Console.Error.WriteLine(failure.Message);
    return args is ["once-a-day", ..] ? 69 : 2; // as the scripts in shell/
}

void Stop(PosixSignalContext context)
{
    context.Cancel = true;
    stop.Cancel();
}

static int Usage()
{
    Console.Error.WriteLine("lock NAME COMMAND… | once-a-day NAME COMMAND… | leader NAME MYSELF | rate-limit NAME LIMIT WINDOW");
    Console.Error.WriteLine("| config KEY | queue add NAME JOB | queue work NAME");
    return 64;
}
