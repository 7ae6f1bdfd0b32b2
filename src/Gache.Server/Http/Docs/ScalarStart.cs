namespace Gache.Server.Http.Docs;

/// <summary>The inline script of <c>/docs</c>. It starts Scalar, and sends the requests that the reader tries there.</summary>
/// <remarks>
/// The reader tries requests on a real cluster. The examples for keys stay below <c>example:</c>, so one click may send them. No example
/// can make another change harmless, and some changes take no value at all. So the reader must type a word for each of them.
/// </remarks>
internal static class ScalarStart
{
    /// <summary>The script, with the line ends that a browser hashes.</summary>
    public static string Script { get; } = """
        if (window.Scalar) { // else the plain page stays
          const send = async (input, options) => {
            const request = new Request(input, options), { method, headers, signal } = request, url = new URL(request.url);
            const hasNoBody = method === 'GET' || method === 'HEAD';
            const isRead = hasNoBody && !(method === 'GET' && url.pathname === '/join');
            if (!isRead && !/^\/(keys?|batch|txn|redis)(\/|$)/.test(url.pathname)) {
              const word = decodeURIComponent(url.pathname.split('/').pop());
              const typed = prompt(`${method} ${url.pathname} changes this cluster. To send it, type: ${word}`);
              if (typed !== word) throw new Error(`Not sent. This request changes the cluster, so you must type: ${word}`);
            }

            if (url.pathname.startsWith('/redis/')) url.pathname = url.pathname.replaceAll('%2F', '/'); // they separate the arguments
            headers.set('Gache-Routing', 'proxy'); // this page may not follow a redirect to another node
            return fetch(url, { method, headers, signal, body: hasNoBody ? null : await request.blob() });
          };

          const decode = (bytes, type) => {
            try {
              const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
              if (!text.includes('\0')) return text;
            } catch {
              // The value is not UTF-8.
            }
            return new Blob([bytes], { type });
          };

          const values = { responseBody: [{ mimeTypes: ['application/octet-stream'], decode }] };
          document.getElementById('plain').hidden = true;
          Scalar.createApiReference('#app', {
            url: '/openapi.json', servers: [{ url: location.origin }], customFetch: send,
            plugins: [() => ({ name: 'gache', extensions: [], apiClientPlugins: [values] })],
            withDefaultFonts: false, telemetry: false, hideClientButton: true, showDeveloperTools: 'never',
            agent: { disabled: true }, mcp: { disabled: true },
          });
        }
        """.ReplaceLineEndings("\n");
}
