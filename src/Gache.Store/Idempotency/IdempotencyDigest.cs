using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Gache.Store.Idempotency;

/// <summary>The digest of a write with an Idempotency-Key. It has two parts: an identity, by which a repeat is found, and a fingerprint of the request.</summary>
/// <remarks>
/// Identity: 16 bytes of SHA-256 over the scope (a key of the store, or a slot) and the Idempotency-Key. So records are small, and nobody can construct two that collide.
/// Fingerprint: 8 bytes of SHA-256 over the command without its time: kind, condition, bounds and body. Both are computed once, when the command is made; apply only
/// compares them.
/// The identity of an application's write ends with a mark and the application's id, in place of 6 bytes of the hash. So two applications
/// never share an answer, and the answers of each can be counted.
/// </remarks>
internal static class IdempotencyDigest
{
    public const int IdentityBytes = 16;
    public const int FingerprintBytes = 8;
    public const int Bytes = IdentityBytes + FingerprintBytes;

    private const int OwnerOffset = IdentityBytes - 6;

    /// <summary>One of 16 million other identities has it by chance. That answer then only counts for the wrong owner.</summary>
    private static ReadOnlySpan<byte> OwnerMark => "app"u8;

    /// <summary>Makes an identity that of an application. For any other scope it stays as it is.</summary>
    public static void WriteOwner(Scope owner, Span<byte> identity)
    {
        if (!owner.IsApplication) return;
        int id = owner.Application;
        ReadOnlySpan<byte> digits = [(byte)(id >> 16), (byte)(id >> 8), (byte)id];
        OwnerMark.CopyTo(identity[OwnerOffset..]);
        digits.CopyTo(identity[(OwnerOffset + OwnerMark.Length)..]);
    }

    /// <summary>Returns the scope that <see cref="WriteOwner"/> has written.</summary>
    public static Scope OwnerOf(ReadOnlySpan<byte> identity) => identity[OwnerOffset..].StartsWith(OwnerMark)
        ? Scope.Of((identity[IdentityBytes - 3] << 16) | (identity[IdentityBytes - 2] << 8) | identity[IdentityBytes - 1])
        : Scope.Ordinary;

    /// <summary>Replaces the session of an application by one that no other client has, even if it has chosen the same.</summary>
    public static void SeparateSession(Scope owner, Span<byte> session)
    {
        if (!owner.IsApplication) return;
        Span<byte> image = stackalloc byte[sizeof(int) + WriteNumber.SessionBytes];
        BinaryPrimitives.WriteInt32LittleEndian(image, owner.Application);
        session.CopyTo(image[sizeof(int)..]);
        Digest(image, session);
    }

    /// <summary>Writes the identity of a write on one key.</summary>
    public static void WriteIdentity(ReadOnlySpan<byte> scope, ReadOnlySpan<byte> idempotencyKey, Span<byte> identity)
    {
        Span<byte> image = stackalloc byte[sizeof(ushort) + scope.Length + idempotencyKey.Length];
        BinaryPrimitives.WriteUInt16LittleEndian(image, (ushort)scope.Length); // the length keeps different pairs apart
        scope.CopyTo(image[sizeof(ushort)..]);
        idempotencyKey.CopyTo(image[(sizeof(ushort) + scope.Length)..]);
        Digest(image, identity[..IdentityBytes]);
    }

    /// <summary>Writes the identity of a transaction. Its scope is the slot, encoded so that it equals no key.</summary>
    public static void WriteIdentity(int slot, ReadOnlySpan<byte> idempotencyKey, Span<byte> identity)
    {
        Span<byte> image = stackalloc byte[sizeof(ushort) + sizeof(ushort) + idempotencyKey.Length];
        BinaryPrimitives.WriteUInt16LittleEndian(image, ushort.MaxValue); // longer than any key
        BinaryPrimitives.WriteUInt16LittleEndian(image[sizeof(ushort)..], (ushort)slot);
        idempotencyKey.CopyTo(image[(2 * sizeof(ushort))..]);
        Digest(image, identity[..IdentityBytes]);
    }

    /// <summary>Writes the fingerprint of a command into its place in the same command. The command's time must still be 0.</summary>
    public static void WriteFingerprint(ReadOnlySpan<byte> command, Span<byte> fingerprint)
    {
        fingerprint.Clear();
        Digest(command, fingerprint[..FingerprintBytes]);
    }

    private static void Digest(ReadOnlySpan<byte> image, Span<byte> to)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(image, hash);
        hash[..to.Length].CopyTo(to);
    }
}
