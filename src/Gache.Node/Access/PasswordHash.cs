using System.Globalization;
using System.Security.Cryptography;

namespace Gache.Node.Access;

/// <summary>The stored form of a user's password: <c>pbkdf2-sha256$ITERATIONS$SALT$HASH</c>, in hexadecimal digits.</summary>
internal static class PasswordHash
{
    /// <summary>The size of a salt.</summary>
    public const int SaltBytes = 16;

    private const string Prefix = "pbkdf2-sha256$";
    private const int Iterations = 600_000;

    /// <summary>Returns true if a stored hash has this form.</summary>
    public static bool Is(string stored) => stored.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Returns the stored form of a password.</summary>
    public static async Task<string> CreateAsync(string password, byte[] salt)
    {
        string hash = Convert.ToHexStringLower(await DeriveAsync(password, salt, Iterations).ConfigureAwait(false));
        return string.Create(CultureInfo.InvariantCulture, $"{Prefix}{Iterations}${Convert.ToHexStringLower(salt)}${hash}");
    }

    /// <summary>Returns true if a password has this stored form. A node has written that, so it is well-formed.</summary>
    public static async Task<bool> MatchesAsync(string password, string stored)
    {
        string[] parts = stored.Split('$');
        int iterations = int.Parse(parts[1], CultureInfo.InvariantCulture);
        byte[] hash = await DeriveAsync(password, Convert.FromHexString(parts[2]), iterations).ConfigureAwait(false);
        return CryptographicOperations.FixedTimeEquals(hash, Convert.FromHexString(parts[3]));
    }

    /// <summary>Uses a thread of its own, because the hash may take longer than an election timeout.</summary>
    private static Task<byte[]> DeriveAsync(string password, byte[] salt, int iterations) => Task.Factory.StartNew(
        () => Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations, HashAlgorithmName.SHA256, SHA256.HashSizeInBytes),
        CancellationToken.None,
        TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
        TaskScheduler.Default);
}
