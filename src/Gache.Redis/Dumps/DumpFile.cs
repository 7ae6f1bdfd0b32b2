using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Log.Files;
using Gache.Node.Saves;
using Gache.Primitives;
using Gache.Rdb;
using Gache.Replication.Node;

namespace Gache.Redis.Dumps;

/// <summary>Holds a dump until it is complete, and sends it. All but its last page waits on the node's disk.</summary>
/// <remarks><c>redis-cli</c> overwrites its file from the first byte on. So a dump that fails must have sent nothing.</remarks>
internal sealed class DumpFile : IDisposable
{
    private const int PageBytes = 256 * 1024;

    private readonly RedisSession session;
    private readonly BackupSpool spool;
    private readonly ByteWriter page = new();
    private long length; // of the records
    private ulong checksum; // of the bytes that were sent

    /// <summary>Creates an empty dump for a client.</summary>
    public DumpFile(RedisSession session, IShard own)
    {
        this.session = session;
        Func<NodeId, IFile>? create = session.Host.Settings.CreateSpoolFile;
        spool = new BackupSpool(create is null ? null : () => create(own.Status.Node), () => own.Status);
        Records = new RdbAssembler(Append);
    }

    /// <summary>Takes the keys and the functions. It may throw a <see cref="FileFailedException"/>.</summary>
    public RdbAssembler Records { get; }

    /// <summary>Says why records were lost; null if none were.</summary>
    public RespError? Error { get; private set; }

    /// <summary>True if the client has gone, or must go.</summary>
    public bool IsAbandoned => session.IsEnding || session.Connection.IsGone || session.Connection.Stopping.IsCancellationRequested;

    /// <summary>Sends the file behind its length. Cuts the connection if the client's right ends (P13), or if the disk fails.</summary>
    public async Task SendAsync(Permit permit)
    {
        byte[] head = Records.Head();
        long total = head.Length + length + RdbAssembler.FootBytes;
        session.Reply.Raw(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"${total}\r\n")));
        Write(head);
        try
        {
            while (!IsAbandoned && await permit.HoldsAsync().ConfigureAwait(false))
            {
                await session.Host.Router.Yield(); // the socket's thread must not read files
                bool isLast = spool.IsEmpty;
                Write(isLast ? page.Written : spool.Read());
                if (isLast) Write(RdbAssembler.FootFor(checksum));
                await session.Connection.FlushAsync().ConfigureAwait(false);
                if (isLast) return;
            }
        }
        catch (FileFailedException)
        {
            // The client would take an error's text for a part of the file.
        }

        session.Connection.Abort();
    }

    /// <inheritdoc/>
    public void Dispose() => spool.Dispose();

    private void Write(ReadOnlySpan<byte> bytes)
    {
        checksum = RdbChecksum.Of(bytes, checksum);
        session.Reply.Raw(bytes);
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        length += bytes.Length;
        while (!bytes.IsEmpty && Error is null)
        {
            int count = Math.Min(bytes.Length, PageBytes - page.Length);
            page.WriteBytes(bytes[..count]);
            bytes = bytes[count..];
            if (page.Length < PageBytes) return;
            if (spool.HasSpace) spool.Write(page.Written);
            else Error = "ERR the node's disk has no space for the dump: ask another node, or use gache export";
            page.Clear();
        }
    }
}
