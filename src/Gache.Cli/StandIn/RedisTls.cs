using System.Security.Authentication;
using Gache.Server.Options;
using Gache.Server.Tls;

namespace Gache.Cli.StandIn;

/// <summary>Translates <c>tls-port</c> and its relatives. Without that port the others have no effect, as in Redis.</summary>
internal static class RedisTls
{
    /// <summary>Sets the options of a draft that has its port.</summary>
    /// <param name="draft">The options.</param>
    /// <param name="take">Returns the last directive of a name, and notes the name as known.</param>
    /// <param name="pathOf">Returns the file that a directive names, or null.</param>
    public static void Apply(OptionsDraft draft, Func<string, Directive?> take, Func<Directive?, string?> pathOf)
    {
        if (take("tls-port") is not { } line) return;
        int port = (int)RedisOptions.Number(line, (0, ushort.MaxValue));
        if (port == 0) return;
        if (port == draft.Port) throw line.Refuse("port and tls-port have the same number. To accept only TLS, add port 0");
        if (take("tls-key-file-pass") is { Value.Length: > 0 } passphrase)
            throw passphrase.Refuse("gache cannot read a key with a passphrase. Remove the passphrase with openssl pkey");

        ClientCertificates mode = take("tls-auth-clients")?.OneOf("yes", "no", "optional") switch
        {
            "no" => ClientCertificates.Off,
            "optional" => ClientCertificates.Optional,
            _ => ClientCertificates.Required,
        };
        bool asksClients = mode != ClientCertificates.Off;
        if (take("tls-ca-cert-dir") is { Value.Length: > 0 } folder && asksClients)
            throw folder.Refuse("put the CAs of your clients into one file, and set tls-ca-cert-file to that file");

        draft.ApiCertificateFile = pathOf(take("tls-cert-file")) ?? throw line.Refuse("this setting needs tls-cert-file");
        draft.Tls = new TlsOptions
        {
            KeyFile = pathOf(take("tls-key-file")),
            AuthorityFile = pathOf(take("tls-ca-cert-file")),
            ClientCertificates = mode,
            NamesUser = take("tls-auth-clients-user")?.OneOf("cn", "off") == "cn" && asksClients,
            SecondPort = draft.Port == 0 || take("bind") is { Items: [] } ? null : port,
        };
        if (asksClients && draft.Tls.AuthorityFile is null)
            throw line.Refuse("this setting needs tls-ca-cert-file, unless you set tls-auth-clients no");
        if (take("tls-protocols") is { Items.Length: > 0 } versions) draft.Tls = draft.Tls with { Protocols = ProtocolsOf(versions) };
        foreach (string name in (string[])["tls-ciphers", "tls-ciphersuites"])
        {
            if (take(name) is { Items.Length: > 0 } ciphers)
                draft.Warnings = [.. draft.Warnings, ciphers.Say("this setting has no effect: gache takes the ciphers from openssl.cnf")];
        }

        draft.AllowsInsecureApi = draft.Port != 0;
        if (draft.Port == 0) draft.Port = port;
    }

    private static SslProtocols ProtocolsOf(Directive line)
    {
        const string Known = "gache supports only TLSv1.2 and TLSv1.3. Give one or both";
        SslProtocols all = SslProtocols.None;
        foreach (string version in line.Items)
        {
            all |= version.ToUpperInvariant() switch
            {
                "TLSV1.2" => SslProtocols.Tls12,
                "TLSV1.3" => SslProtocols.Tls13,
                "TLSV1" or "TLSV1.1" => SslProtocols.None,
                _ => throw line.Refuse(Known),
            };
        }

        return all != SslProtocols.None ? all : throw line.Refuse(Known);
    }
}
