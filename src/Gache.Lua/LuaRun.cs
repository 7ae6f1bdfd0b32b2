using Gache.Lua.Execution;
using Gache.Lua.Libraries;

namespace Gache.Lua;

/// <summary>Runs scripts, one at a time: <see cref="Begin"/>, <see cref="SetGlobal"/>, <see cref="Execute"/>. Reuse it.</summary>
public sealed class LuaRun
{
    private readonly List<(LuaValue Name, LuaValue Value)> ownGlobals = [];
    private LuaTable visibleGlobals;

    /// <summary>Makes a run whose scripts see these globals.</summary>
    public LuaRun(LuaGlobals globals)
    {
        (Globals, visibleGlobals) = (globals, globals.Table);
        Stack = new ValueStack(Budget);
        Errors = new ErrorMessages(this, Stack);
        Calls = new Calls(this, Stack, Budget);
        Operators = new Operators(this, Budget, Calls);
        Concatenation = new Concatenation(this, Stack, Budget);
        Interpreter = new Interpreter(this, Stack, Budget, Calls, Operators);
    }

    /// <summary>Gets or sets the host's state, for its functions.</summary>
    public object? Host { get; set; }

    /// <summary>Gets the budget of the present run.</summary>
    public LuaBudget Budget { get; } = new();

    /// <summary>Gets the line that the script is running, or 0.</summary>
    public int Line => Errors.Line;

    internal LuaGlobals Globals { get; }

    internal ValueStack Stack { get; }

    internal ErrorMessages Errors { get; }

    internal Calls Calls { get; }

    internal Operators Operators { get; }

    internal Concatenation Concatenation { get; }

    internal Interpreter Interpreter { get; }

    internal LibraryState Libraries { get; } = new();

    /// <summary>Begins a run with a new budget.</summary>
    /// <param name="maxWork">The units of work, see <see cref="LuaBudget"/>.</param>
    /// <param name="maxBytes">The bytes that the run may allocate in all.</param>
    /// <param name="randomSeed">The seed of <c>math.random</c>. Scripts for Redis 7 expect another one in each run.</param>
    public void Begin(long maxWork, long maxBytes, int randomSeed = 0)
    {
        Budget.Reset(maxWork, maxBytes);
        Libraries.Seed(randomSeed);
        ownGlobals.Clear();
    }

    /// <summary>Adds a global that only the next <see cref="Execute"/> sees. A table in it stays writable.</summary>
    public void SetGlobal(LuaString name, LuaValue value) => ownGlobals.Add((name, value));

    /// <summary>Runs a script and returns its first result. Afterwards the run holds no value of the script.</summary>
    /// <remarks>A host function aborts the run with an exception of its own. The script cannot catch it, and it arrives here.</remarks>
    /// <exception cref="LuaErrorException">The script has failed.</exception>
    /// <exception cref="LuaLimitException">The budget is used up.</exception>
    /// <param name="chunk">The script.</param>
    /// <param name="onlyGlobals">A frozen table that the script sees in place of the shared globals; null for these.</param>
    public LuaValue Execute(LuaChunk chunk, LuaTable? onlyGlobals = null)
    {
        visibleGlobals = onlyGlobals ?? Globals.Table;
        return Call(chunk.Main);
    }

    /// <summary>Calls a function that a script has given to the host, in the same way and with the rest of the budget.</summary>
    public LuaValue Call(LuaFunction function, params ReadOnlySpan<LuaValue> arguments)
    {
        try
        {
            return Calls.Call(function, arguments);
        }
        catch (Exception e) when (NoteLine(e))
        {
            throw;
        }
        finally
        {
            visibleGlobals = Globals.Table;
            Stack.Clear();
            Calls.Clear();
            Concatenation.Clear();
            Libraries.Clear();
            ownGlobals.Clear();
        }
    }

    /// <summary>Copies bytes into a string, and charges for it.</summary>
    public LuaString NewString(ReadOnlySpan<byte> bytes)
    {
        Budget.Allocate(Cost.StringBytes + (long)bytes.Length);
        Budget.Charge(Cost.Object);
        return new LuaString(bytes.ToArray());
    }

    /// <summary>Makes a string that shares bytes, and charges as for a copy. Do not change them while the string is in use.</summary>
    public LuaString ShareString(ReadOnlyMemory<byte> bytes)
    {
        Budget.Allocate(Cost.StringBytes + (long)bytes.Length);
        Budget.Charge(Cost.Object);
        return new LuaString(bytes);
    }

    /// <summary>Makes a table, and charges for it with space for so many items and other keys.</summary>
    public LuaTable NewTable(int items = 0, int fields = 0)
    {
        Budget.Allocate(Cost.TableBytes + LuaTable.BytesFor(items, fields));
        Budget.Charge(Cost.Object);
        return new LuaTable(items, fields);
    }

    /// <summary>Makes an error whose text begins with the script's name and line, for a host function to throw.</summary>
    public LuaErrorException Error(string message) => Errors.InHostFunction(message);

    /// <summary>Returns a part of a string, which shares its bytes.</summary>
    internal LuaString Slice(LuaString text, int start, int length)
    {
        Budget.Allocate(Cost.SliceBytes);
        Budget.Charge(Cost.Object);
        return text.Slice(start, length);
    }

    internal LuaValue GetGlobal(LuaValue name, int errorLevel = 0)
    {
        if (visibleGlobals.Get(name, Budget) is { IsNil: false } shared) return shared;
        foreach ((LuaValue ownName, LuaValue value) in ownGlobals)
        {
            if (ownName == name) return value;
        }

        throw Errors.MissingGlobal(name.Text!, errorLevel);
    }

    /// <summary>Returns a string, or a number as a string, or null.</summary>
    internal LuaString? AsText(LuaValue value)
    {
        if (!value.IsNumber) return value.Text;
        Budget.Charge(LuaNumber.WorkToFormat(value.Number));
        Span<byte> text = stackalloc byte[LuaNumber.MaxLength];
        return NewString(text[..LuaNumber.Format(value.Number, text)]);
    }

    internal bool TryAsNumber(LuaValue value, out double number)
    {
        number = value.Number;
        if (value.Text is not { } text) return value.IsNumber;
        Budget.Charge(LuaNumber.WorkToParse(text.Bytes));
        return LuaNumber.TryParse(text.Bytes, out number);
    }

    /// <summary>Returns false: as a filter it sees the frames of the script, and saves a second throw.</summary>
    private bool NoteLine(Exception exception)
    {
        if (exception is LuaErrorException error) error.Line = Line;
        if (exception is LuaLimitException limit) limit.Line = Line;
        return false;
    }
}
