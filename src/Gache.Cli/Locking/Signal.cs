namespace Gache.Cli.Locking;

/// <summary>The numbers of the signals that are sent or passed on. Linux and macOS share them.</summary>
internal static class Signal
{
    public const int Hangup = 1;
    public const int Interrupt = 2;
    public const int Quit = 3;
    public const int Kill = 9;
    public const int Terminate = 15;

    /// <summary>Ctrl-Z. This number is valid only on Linux.</summary>
    public const int TerminalStop = 20;
}
