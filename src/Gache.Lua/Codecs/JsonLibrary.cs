namespace Gache.Lua.Codecs;

/// <summary>The settings of one <c>cjson</c> table.</summary>
internal sealed class JsonSettings
{
    /// <summary>The deepest nesting of JSON, whatever a script sets.</summary>
    public const int MaxDepth = 1000;

    // A switch is 0 for "off", 1 for "on", and 2 for "null".
    public int ConvertsSparseArrays;
    public int SparseRatio = 2;
    public int SparseSafeLength = 10;
    public int EncodeDepth = MaxDepth;
    public int DecodeDepth = MaxDepth;
    public int Digits = LuaNumber.Digits;
    public int KeepsBuffer = 1;
    public int EncodesInvalidNumbers;
    public int DecodesInvalidNumbers = 1;
}

/// <summary>The table <c>cjson</c>. The shared table finds its settings in the run; one from <c>cjson.new</c> has its own.</summary>
internal sealed class JsonLibrary(JsonSettings? own)
{
    private const int LibraryBytes = 4096;

    private static readonly string[] Switches = ["off", "on", "null"];

    public LuaTable Create()
    {
        var library = new LuaTable
        {
            [new LuaString("null")] = LuaValue.Null,
            [new LuaString("_NAME")] = new LuaString("cjson"),
            [new LuaString("_VERSION")] = new LuaString("2.1.0"),
        };
        library.Define("encode", call => call.Return(new JsonWriter(call.Run, ForOneValue(call)).Encode(call[0])));
        library.Define("decode", call => call.Return(new JsonParser(call.Run, ForOneValue(call), call.Text(0)).Decode()));
        library.Define("encode_sparse_array", SetSparseArrays);
        library.Define("encode_max_depth", call => SetInteger(call, 0, ref Settings(call).EncodeDepth, 1, int.MaxValue));
        library.Define("decode_max_depth", call => SetInteger(call, 0, ref Settings(call).DecodeDepth, 1, int.MaxValue));
        library.Define("encode_number_precision", call => SetInteger(call, 0, ref Settings(call).Digits, 1, LuaNumber.Digits));
        library.Define("encode_keep_buffer", call => SetSwitch(call, ref Settings(call).KeepsBuffer, 2));
        library.Define("encode_invalid_numbers", call => SetSwitch(call, ref Settings(call).EncodesInvalidNumbers, 3));
        library.Define("decode_invalid_numbers", call => SetSwitch(call, ref Settings(call).DecodesInvalidNumbers, 2));
        library.Define("new", New);
        return library;
    }

    private static void New(LuaCall call)
    {
        call.Run.Budget.Allocate(LibraryBytes);
        call.Return(new JsonLibrary(new JsonSettings()).Create());
    }

    private static void SetInteger(LuaCall call, int index, ref int setting, int least, int most)
    {
        int value = (int)call.Integer(index, setting);
        setting = value >= least && value <= most ? value : throw call.BadArgument(0, $"expected integer between {least} and {most}");
        call.Return(setting);
    }

    private static void SetSwitch(LuaCall call, ref int setting, int states)
    {
        if (call[0].Kind == LuaKind.Boolean) setting = call[0].IsTrue ? 1 : 0;
        else if (!call[0].IsNil) setting = call.Option(0, Switches.AsSpan(0, states));
        call.Return(setting == 2 ? call.Run.NewString("null"u8) : setting == 1);
    }

    private void SetSparseArrays(LuaCall call)
    {
        JsonSettings settings = Settings(call, arguments: 3);
        SetSwitch(call, ref settings.ConvertsSparseArrays, 2);
        SetInteger(call, 1, ref settings.SparseRatio, 0, int.MaxValue);
        SetInteger(call, 2, ref settings.SparseSafeLength, 0, int.MaxValue);
    }

    private JsonSettings ForOneValue(LuaCall call) => call.Count == 1 ? Settings(call) : throw call.BadArgument(0, "expected 1 argument");

    private JsonSettings Settings(LuaCall call, int arguments = 1) =>
        call.Count <= arguments ? own ?? call.Run.Libraries.Json : throw call.BadArgument(arguments, "found too many arguments");
}
