using System.Runtime.InteropServices;
using Gache.Cli;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;

// Windows has no such system call; gache.cmd starts the server there.
if (!OperatingSystem.IsWindows() && OtherProgram.For(args, AppContext.BaseDirectory) is { } other)
{
    int error = other.Become();
    return Terminal.OfProcess().Refuse(ToolExitCode.NotFound, $"{other.Path} cannot be started: {Marshal.GetPInvokeErrorMessage(error)}. Install gache again");
}

InheritedSignals.Reset();
return await ToolCommand.RunAsync(args, Terminal.OfProcess(), TimeProvider.System).ConfigureAwait(false);
