using System.IO.Compression;
using System.Text;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Redis.Admin;
using Gache.Server.Http;
using Gache.Server.Http.Problems;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Ui;

/// <summary><c>/ui</c>: sends the page that shows the cluster and its keys in a browser. Its files are resources of the program.</summary>
/// <remarks>The files hold no data, so everybody may load them. The page then asks the API for data, as any client does.</remarks>
internal static class UiPage
{
    /// <summary>The path of the page.</summary>
    public const string Path = "/ui";

    /// <summary>The prefix of the paths of the page's other files.</summary>
    public const string FilePrefix = Path + "/";

    /// <summary>The path of the page's other files, as the documentation writes it.</summary>
    public const string FilePath = FilePrefix + "{file}";

    /// <summary>The prefix of the names of the resources.</summary>
    public const string ResourcePrefix = "ui/";

    /// <summary>The attribute from which the page reads how its commands begin on this machine.</summary>
    public const string Program = "data-program=\"";

    /// <summary>The value of that attribute in the file.</summary>
    public const string Installed = "gache";

    /// <summary>The attribute from which the console reads which commands need a confirmation, such as <c>KEYS=slow</c>.</summary>
    private const string Dangers = "data-dangers=\"";

    private const string Html = "index.html";

    /// <summary>Allows only the files of this node, and nothing inline. Browsers also refuse scripts that make HTML from text.</summary>
    private static readonly StringValues Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types 'none'";

    private static readonly StringValues NoReferrer = "no-referrer";

    private static readonly Lazy<Dictionary<string, byte[]>> Files = new(CompressAll);

    /// <summary>Sends the page.</summary>
    public static Task AnswerAsync(HttpContext context) => AnswerFileAsync(context, Html);

    /// <summary>Sends a file of the page.</summary>
    public static Task AnswerFileAsync(HttpContext context, ReadOnlySpan<char> name)
    {
        if (Page.RefuseUnlessRead(context) is { } refused) return refused;
        if (!Files.Value.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out byte[]? compressed))
            return ProblemAnswer.SendAsync(context, ProblemTable.PathUnknown, $"the web UI has no file with this name; open {Path}");

        IHeaderDictionary headers = context.Response.Headers;
        headers.ContentSecurityPolicy = Policy;
        headers["Referrer-Policy"] = NoReferrer;
        headers.Vary = "Accept-Encoding";
        StringValues type = TypeOf(name);
        if (!context.Request.Headers.AcceptEncoding.ToString().Contains("gzip", StringComparison.OrdinalIgnoreCase)) return Page.SendAsync(context, type, Decompress(compressed));
        headers.ContentEncoding = "gzip";
        return Page.SendAsync(context, type, compressed);
    }

    private static StringValues TypeOf(ReadOnlySpan<char> name) => System.IO.Path.GetExtension(name) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".svg" => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };

    /// <summary>Compresses all files when somebody opens the page for the first time. They are kept, because together they are small.</summary>
    private static Dictionary<string, byte[]> CompressAll()
    {
        var files = new Dictionary<string, byte[]>();
        foreach (string resource in typeof(UiPage).Assembly.GetManifestResourceNames().Where(name => name.StartsWith(ResourcePrefix, StringComparison.Ordinal)))
        {
            using Stream file = typeof(UiPage).Assembly.GetManifestResourceStream(resource)!;
            var compressed = new MemoryStream();
            using (var gzip = new GZipStream(compressed, CompressionLevel.SmallestSize, leaveOpen: true)) CopyTo(gzip, file, resource);
            files.Add(resource[ResourcePrefix.Length..], compressed.ToArray());
        }

        return files;
    }

    private static void CopyTo(Stream target, Stream file, string resource)
    {
        if (resource != ResourcePrefix + Html)
        {
            file.CopyTo(target);
            return;
        }

        using var reader = new StreamReader(file);
        string dangers = string.Join(' ', CommandDangers.List().Select(one => $"{one.Name}={one.Danger.ToString().ToLowerInvariant()}"));
        target.Write(Encoding.UTF8.GetBytes(reader.ReadToEnd()
            .Replace(Program + Installed, Program + OwnCommand.Typed, StringComparison.Ordinal)
            .Replace(Dangers, Dangers + dangers, StringComparison.Ordinal)));
    }

    private static byte[] Decompress(byte[] compressed)
    {
        using var gzip = new GZipStream(new MemoryStream(compressed), CompressionMode.Decompress);
        var plain = new MemoryStream();
        gzip.CopyTo(plain);
        return plain.ToArray();
    }
}
