using Gache.Server.Hosting.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Gache.Bench.Bare;

/// <summary>Runs Kestrel with the same sockets and threads as the server, so that a measurement compares only the work done.</summary>
internal static class InlineHost
{
    /// <summary>Sets how this process's sockets use threads. Call it before the first socket is made.</summary>
    public static void Prepare()
    {
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
        AppContext.SetData("System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", 0);
    }

    /// <summary>Serves HTTP until the process is ended.</summary>
    /// <param name="args">The host's arguments, such as <c>--urls http://127.0.0.1:8001</c>.</param>
    /// <param name="answer">Handles each request. It must not block.</param>
    /// <returns>The process's exit code.</returns>
    public static int Run(string[] args, RequestDelegate answer) => Run(args, answer, null);

    /// <summary>Serves another protocol until the process is ended.</summary>
    /// <param name="args">The host's arguments.</param>
    /// <param name="serve">Serves each connection. It must not block.</param>
    /// <returns>The process's exit code.</returns>
    public static int Run(string[] args, Func<ConnectionContext, Task> serve) => Run(args, static _ => Task.CompletedTask, serve);

    private static int Run(string[] args, RequestDelegate answer, Func<ConnectionContext, Task>? serve)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
        builder.Logging.ClearProviders();
        builder.Services.RemoveAll<IConnectionListenerFactory>().AddSingleton<IConnectionListenerFactory>(services =>
            new LoopTransport(services.GetRequiredService<IMemoryPoolFactory<byte>>().Create(), bufferBytes: 64 * 1024));
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            if (serve is not null) kestrel.ConfigureEndpointDefaults(endpoint => ConnectionBuilderExtensions.Run(endpoint, serve));
            else kestrel.ConfigureEndpointDefaults(endpoint => endpoint.Use(http => connection => http(LoopConnection.Spread(connection))));
        });
        WebApplication app = builder.Build();
        app.Run(answer);
        app.Run();
        return 0;
    }
}
