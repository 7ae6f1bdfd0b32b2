namespace Gache.Lua;

/// <summary>The prices of work in units of the budget, and the sizes of objects in bytes. DESIGN.md says how they are measured.</summary>
internal static class Cost
{
    public const int Instruction = 16;
    public const int GeneralInstruction = 40;
    public const int Call = 80;
    public const int NestedCall = 100;
    public const int CopiedValue = 10;
    public const int StoredValue = 15;
    public const int MathFunction = 150;
    public const int MovedValue = 2;
    public const int Lookup = 40;
    public const int HashedByte = 2;
    public const int AllocatedByte = 2;

    /// <summary>An object that stays alive, which the collector must mark and move.</summary>
    public const int Object = 150;

    /// <summary>An access to a table that is too large for the processor's caches.</summary>
    public const int CacheMiss = 150;
    public const int RehashedEntry = 50;
    public const int ScannedByte = 8;
    public const int PatternStep = 30;
    public const int CodecValue = 100;
    public const int Conversion = 350;
    public const int Throw = 30_000;

    /// <summary>An error passes a host function that has called back into the script.</summary>
    public const int UnwoundCall = 20_000;

    public const int ValueBytes = 16;
    public const int StringBytes = 64;
    public const int SliceBytes = 40;
    public const int TableBytes = 64;
    public const int ArrayBytes = 24;
    public const int FunctionBytes = 64;
    public const int UpvalueBytes = 48;
}
