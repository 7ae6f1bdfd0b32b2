namespace Gache.Json.Edits;

/// <summary>Changes one value. A <see cref="JsonChange"/> applies it to each match of a path.</summary>
public abstract class JsonEdit
{
    /// <summary>The canonical values that the edit puts into a document; empty if it adds none.</summary>
    internal virtual ReadOnlySpan<byte> Added => default;

    /// <summary>Adds splices and a result to the change, or lets it fail. It does nothing for a value of the wrong type.</summary>
    internal abstract void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change);
}

/// <summary>Replaces a value.</summary>
public sealed class SetEdit(byte[] replacement) : JsonEdit
{
    internal override ReadOnlySpan<byte> Added => replacement;

    internal override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        change.Splices.Replace(value.Offset, value.End, replacement);
        change.Accept();
    }
}

/// <summary>Adds a member to an object that lacks it. The name is a canonical string.</summary>
public sealed class AddMemberEdit(ReadOnlyMemory<byte> name, byte[] content) : JsonEdit
{
    internal override ReadOnlySpan<byte> Added => content;

    internal override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        if (text[value.Offset] != '{' || new JsonChildren(text, value.Offset).MoveTo(name.Span)) return;
        change.Splices.Replace(value.End - 1, value.End - 1, value.Length > 2 ? ","u8 : default);
        change.Splices.Continue(name.Span);
        change.Splices.Continue(":"u8);
        change.Splices.Continue(content);
        change.Accept();
    }
}

/// <summary>Removes a value from its array or object. The root stays.</summary>
public sealed class RemoveEdit : JsonEdit
{
    internal override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        if (value.Offset == 0) return;
        change.Splices.RemoveChild(text, value);
        change.Accept();
    }
}

/// <summary>Empties an array or an object, or sets a number to 0. It does not accept a value that is empty or 0 already.</summary>
public sealed class ClearEdit : JsonEdit
{
    internal override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        ReadOnlySpan<byte> old = value.In(text);
        if (ValueEnds.IsOpening(old[0]) && old.Length > 2) change.Splices.Replace(value.Offset + 1, value.End - 1, default);
        else if (JsonText.IsNumber(old) && JsonText.NumberOf(old) != 0) change.Splices.Replace(value.Offset, value.End, "0"u8);
        else return;
        change.Accept();
    }
}

/// <summary>Negates a boolean. The result is the new value.</summary>
public sealed class ToggleEdit : JsonEdit
{
    internal override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        if (JsonText.KindOf(value.In(text)) != JsonKind.Boolean) return;
        ReadOnlySpan<byte> negated = text[value.Offset] == 't' ? "false"u8 : "true"u8;
        change.Splices.Replace(value.Offset, value.End, negated);
        change.Accept(negated);
    }
}

/// <summary>Appends a canonical string to a string. The result is the new length in bytes of UTF-8.</summary>
public sealed class AppendTextEdit(byte[] suffix) : JsonEdit
{
    internal override void Apply(ReadOnlySpan<byte> text, JsonMatch value, JsonChange change)
    {
        if (text[value.Offset] != '"') return;
        if (suffix is not [(byte)'"', ..])
        {
            change.Failure = JsonFailure.NoString;
            return;
        }

        change.Splices.Replace(value.End - 1, value.End - 1, suffix.AsSpan(1..^1));
        change.Accept(JsonText.StringOf(value.In(text)).Length + JsonText.StringOf(suffix).Length);
    }
}
