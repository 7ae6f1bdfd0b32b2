namespace Gache.Lua.Libraries;

/// <summary>The table <c>table</c>.</summary>
internal static class TableLibrary
{
    public static LuaTable Create()
    {
        var library = new LuaTable();
        library.Define("insert", Insert);
        library.Define("remove", Remove);
        library.Define("concat", Concat);
        library.Define("sort", TableSort.Sort);
        library.Define("getn", call => call.Return(call.Table(0).Border(call.Run.Budget)));
        library.Define("setn", call => throw call.Run.Error("'setn' is obsolete"));
        library.Define("maxn", LargestIndex);
        library.Define("foreach", ForEach);
        library.Define("foreachi", ForEachItem);
        return library;
    }

    private static void Insert(LuaCall call)
    {
        (LuaRun run, LuaTable table) = (call.Run, call.Table(0));
        if (call.Count is not (2 or 3)) throw run.Error("wrong number of arguments to 'insert'");
        int end = table.Border(run.Budget) + 1, place = call.Count == 2 ? end : (int)call.Integer(1);
        if (place < end && table.TryMove(place, place + 1, (long)end - place, run.Budget)) end = place;
        for (; end > place; end--) run.Operators.SetRaw(table, end, table.Get(end - 1, run.Budget));
        run.Operators.SetRaw(table, place, call.Arguments[^1]);
    }

    private static void Remove(LuaCall call)
    {
        (LuaRun run, LuaTable table) = (call.Run, call.Table(0));
        int last = table.Border(run.Budget), place = (int)call.Integer(1, last);
        if (place < 1 || place > last) return;
        call.Return(table.Get(place, run.Budget));
        if (place < last && table.TryMove(place + 1, place, last - place, run.Budget)) place = last;
        for (; place < last; place++) run.Operators.SetRaw(table, place, table.Get(place + 1, run.Budget));
        run.Operators.SetRaw(table, last, default);
    }

    private static void Concat(LuaCall call)
    {
        ReadOnlySpan<byte> separator = call[1].IsNil ? [] : call.Text(1).Bytes;
        (LuaBudget budget, LuaTable table) = (call.Run.Budget, call.Table(0));
        long first = (int)call.Integer(2, 1), last = call[3].IsNil ? table.Border(budget) : (int)call.Integer(3);
        var text = new TextBuilder(budget);
        for (long index = first; index <= last; index++)
        {
            budget.Charge(Cost.Lookup);
            LuaValue item = table.Get(index, budget);
            if (!text.TryAppend(item)) throw call.Run.Error($"invalid value ({item.TypeName}) at index {index} in table for 'concat'");
            if (index < last) text.Append(separator);
        }

        call.Return(text.ToText());
    }

    private static void LargestIndex(LuaCall call)
    {
        LuaTable table = call.Table(0);
        double largest = 0;
        for (int position = 0; table.Next(ref position, out LuaValue key, out _, call.Run.Budget);)
        {
            if (key.Number > largest) largest = key.Number;
        }

        call.Return(largest);
    }

    private static void ForEach(LuaCall call)
    {
        (LuaTable table, LuaValue function) = (call.Table(0), call.Function(1));
        for (int position = 0; table.Next(ref position, out LuaValue key, out LuaValue value, call.Run.Budget);)
        {
            if (Visit(call, function, key, value)) return;
        }
    }

    private static void ForEachItem(LuaCall call)
    {
        (LuaTable table, LuaValue function) = (call.Table(0), call.Function(1));
        for (int index = 1, last = table.Border(call.Run.Budget); index <= last; index++)
        {
            if (Visit(call, function, index, table.Get(index, call.Run.Budget))) return;
        }
    }

    /// <summary>Returns true if the function has a result, which ends the loop.</summary>
    private static bool Visit(LuaCall call, LuaValue function, LuaValue key, LuaValue value)
    {
        LuaValue result = call.Run.Calls.Call(function, key, value);
        if (!result.IsNil) call.Return(result);
        return !result.IsNil;
    }
}
