using System.Runtime.CompilerServices;

namespace Gache.Lua;

/// <summary>The types of Lua's values.</summary>
public enum LuaKind
{
    /// <summary><c>nil</c>.</summary>
    Nil,

    /// <summary><c>true</c> or <c>false</c>.</summary>
    Boolean,

    /// <summary>A <see cref="double"/>.</summary>
    Number,

    /// <summary>A <see cref="LuaString"/>.</summary>
    Text,

    /// <summary>A <see cref="LuaTable"/>.</summary>
    Table,

    /// <summary>A <see cref="LuaFunction"/>.</summary>
    Function,

    /// <summary><c>cjson.null</c>, the only value of the type "userdata".</summary>
    Null,
}

/// <summary>A value of a script. The default is <c>nil</c>. Equality is Lua's <c>rawequal</c>.</summary>
public readonly struct LuaValue : IEquatable<LuaValue>
{
    private const ulong NilTag = 0, FalseTag = 1, TrueTag = 2, NullTag = 3, StringTag = 4, TableTag = 5, FunctionTag = 6;

    private readonly object? reference;

    // A tag, or the inverted bits of a number. The tags are inverted NaNs, which the constructor never stores.
    private readonly ulong bits;

    /// <summary>Makes a number.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public LuaValue(double number)
    {
        ulong inverted = ~BitConverter.DoubleToUInt64Bits(number);
        bits = inverted > FunctionTag ? inverted : FunctionTag + 1;
    }

    private LuaValue(ulong tag, object? target) => (bits, reference) = (tag, target);

    /// <summary>Gets <c>nil</c>.</summary>
    public static LuaValue Nil => default;

    /// <summary>Gets <c>cjson.null</c>.</summary>
    public static LuaValue Null => new(NullTag, null);

    /// <summary>Gets the type.</summary>
    public LuaKind Kind => bits switch
    {
        NilTag => LuaKind.Nil,
        FalseTag or TrueTag => LuaKind.Boolean,
        NullTag => LuaKind.Null,
        StringTag => LuaKind.Text,
        TableTag => LuaKind.Table,
        FunctionTag => LuaKind.Function,
        _ => LuaKind.Number,
    };

    /// <summary>Gets the name that <c>type</c> returns.</summary>
    public string TypeName => Kind switch
    {
        LuaKind.Nil => "nil",
        LuaKind.Boolean => "boolean",
        LuaKind.Number => "number",
        LuaKind.Text => "string",
        LuaKind.Table => "table",
        LuaKind.Function => "function",
        _ => "userdata",
    };

    /// <summary>Gets whether the value is <c>nil</c>.</summary>
    public bool IsNil => bits == NilTag;

    /// <summary>Gets whether the value is neither <c>nil</c> nor <c>false</c>.</summary>
    public bool IsTrue => bits > FalseTag;

    /// <summary>Gets whether the value is a number.</summary>
    public bool IsNumber => bits > FunctionTag;

    /// <summary>Gets the number, or NaN for another type.</summary>
    public double Number => BitConverter.UInt64BitsToDouble(~bits);

    /// <summary>Gets the string, or null for another type.</summary>
    public LuaString? Text => bits == StringTag ? Unsafe.As<LuaString>(reference) : null;

    /// <summary>Gets the table, or null for another type.</summary>
    public LuaTable? Table => bits == TableTag ? Unsafe.As<LuaTable>(reference) : null;

    /// <summary>Gets the function, or null for another type.</summary>
    public LuaFunction? Function => bits == FunctionTag ? Unsafe.As<LuaFunction>(reference) : null;

    /// <summary>Makes a number.</summary>
    public static implicit operator LuaValue(double number) => new(number);

    /// <summary>Makes a boolean.</summary>
    public static implicit operator LuaValue(bool value) => new(value ? TrueTag : FalseTag, null);

    /// <summary>Makes a string, or <c>nil</c> from null.</summary>
    public static implicit operator LuaValue(LuaString? text) => new(text is null ? NilTag : StringTag, text);

    /// <summary>Makes a table, or <c>nil</c> from null.</summary>
    public static implicit operator LuaValue(LuaTable? table) => new(table is null ? NilTag : TableTag, table);

    /// <summary>Makes a function, or <c>nil</c> from null.</summary>
    public static implicit operator LuaValue(LuaFunction? function) => new(function is null ? NilTag : FunctionTag, function);

    /// <summary>Compares like <c>rawequal</c>.</summary>
    public static bool operator ==(LuaValue left, LuaValue right) => left.Equals(right);

    /// <summary>Compares like <c>not rawequal</c>.</summary>
    public static bool operator !=(LuaValue left, LuaValue right) => !left.Equals(right);

    /// <inheritdoc/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Equals(LuaValue other)
    {
        if (IsNumber) return Number == other.Number;
        if (bits != other.bits) return false;
        return reference == other.reference || (bits == StringTag && Text!.Bytes.SequenceEqual(other.Text!.Bytes));
    }

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is LuaValue other && Equals(other);

    /// <summary>Returns a hash with the secret seed of the process, so that a script cannot choose keys that collide.</summary>
    public override int GetHashCode()
    {
        if (Text is { } text) return text.Hash;
        if (!IsNumber) return reference is null ? (int)bits : RuntimeHelpers.GetHashCode(reference);

        // The addition turns -0 into 0.
        ReadOnlySpan<double> number = [Number + 0.0];
        return LuaString.HashOf(System.Runtime.InteropServices.MemoryMarshal.AsBytes(number));
    }

    /// <summary>Returns a string as UTF-8, a number or a boolean as Lua writes it, and the type's name for other values.</summary>
    public override string ToString() => Kind switch
    {
        LuaKind.Text => Text!.ToString(),
        LuaKind.Number => LuaNumber.ToText(Number).ToString(),
        LuaKind.Boolean => IsTrue ? "true" : "false",
        _ => TypeName,
    };
}
