using Gache.EndToEnd.Harness;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;

namespace Gache.Outside;

/// <summary>A page on a site of its own. It keeps what the page's script posts.</summary>
internal sealed class ServedPage : IDisposable
{
    private readonly WebApplication app;
    private readonly Lock gate = new();

    public ServedPage()
    {
        int port = Ports.Free();
        Origin = $"http://localhost:{port}"; // browsers treat localhost as another site than 127.0.0.1
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.ListenLocalhost(port));
        app = builder.Build();
        app.Run(AnswerAsync);
        app.Start();
    }

    public string Origin { get; }

    public string Html { get; set; } = "";

    /// <summary>The longest posted text. Posts may arrive out of order, and each contains all earlier text.</summary>
    public string? Posted { get; private set; }

    public void Dispose() => ((IDisposable)app).Dispose();

    private async Task AnswerAsync(HttpContext context)
    {
        using var reader = new StreamReader(context.Request.Body);
        string text = await reader.ReadToEndAsync();
        lock (gate)
        {
            if (text.Length > (Posted?.Length ?? 0)) Posted = text;
        }

        context.Response.ContentType = "text/html";
        await context.Response.WriteAsync(Html);
    }
}
