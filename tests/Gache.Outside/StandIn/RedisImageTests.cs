using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.StandIn;

/// <summary>Applies the Dockerfile's target "redis" to an overlay of this machine, and runs it in a chroot. No image is built.</summary>
public sealed class RedisImageTests
{
    [Fact]
    public async Task The_entrypoint_takes_the_usual_commands_of_Compose_files()
    {
        using var folder = new TestFolder();
        IEnumerable<string> steps = Read("deploy/docker/Dockerfile").Replace("\\\n", "", StringComparison.Ordinal).Split('\n')
            .SkipWhile(static line => !line.EndsWith(" AS redis", StringComparison.Ordinal)).Skip(1)
            .TakeWhile(static line => !line.StartsWith("FROM ", StringComparison.Ordinal)).Select(ToShell);

        await FreshMachine.RunAsync(folder, Path.GetDirectoryName(ServerBinary.Path)!, hidden: "", $"""
            sed -i '/^redis:/d' /etc/passwd /etc/shadow /etc/group /etc/gshadow
            rm -f /usr/bin/redis-server /usr/local/bin/gache
            {string.Join('\n', steps)}
            {Copy("tests/Gache.Outside/StandIn/image.sh", "/image.sh")}
            unshare --net --pid --kill-child sh -eux /image.sh
            """);
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(ServerBinary.Root, path));

    private static string Copy(string from, string to) => $"cat >{to} <<'END'\n{Read(from)}END";

    private static string ToShell(string line) => line.Split(' ') switch
    {
        ["" or "#" or "EXPOSE", ..] or ["RUN", "apt-get", ..] => "", // this machine has redis-cli already
        ["RUN", ..] => $"sh -c '{line[4..]}'",
        ["COPY", "--from=build", _, var to] => $"mkdir -p {to}; mount --bind /packages {to}",
        ["COPY", var from, var to] => Copy(from, to),
        ["ENV", ..] => $"export {line[4..]}",
        ["VOLUME", var path] => $"mount -t tmpfs -o mode=755 tmpfs {path}",
        ["WORKDIR", var path] => $"cd {path}",
        [var name and ("ENTRYPOINT" or "CMD"), var list] => $"export {name}={JsonSerializer.Deserialize<string[]>(list)!.Single()}",
        _ => throw new InvalidDataException($"the test cannot play: {line}"),
    };
}
