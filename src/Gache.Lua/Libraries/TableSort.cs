namespace Gache.Lua.Libraries;

/// <summary><c>table.sort</c>: a quicksort with the median of three as its pivot.</summary>
/// <remarks>It compares and swaps in the order of C Lua, so that equal items end up where they do in Redis.</remarks>
internal readonly struct TableSort(LuaRun run, LuaTable table, LuaValue comparer)
{
    private LuaValue this[int index] => table.Get(index, run.Budget);

    public static void Sort(LuaCall call)
    {
        LuaTable table = call.Table(0);
        new TableSort(call.Run, table, call[1].IsNil ? default : call.Function(1)).Sort(1, table.Border(call.Run.Budget));
    }

    /// <summary>Recurses only into the smaller part, so the depth is logarithmic.</summary>
    private void Sort(int low, int high)
    {
        while (low < high && OrderThree(low, high))
        {
            int pivot = Partition(low, high);
            if (pivot - low < high - pivot)
            {
                Sort(low, pivot - 1);
                low = pivot + 1;
            }
            else
            {
                Sort(pivot + 1, high);
                high = pivot - 1;
            }
        }
    }

    /// <summary>Orders the first, the middle and the last item. Returns whether there are more.</summary>
    private bool OrderThree(int low, int high)
    {
        if (IsLess(this[high], this[low])) Swap(low, high);
        if (high - low == 1) return false;
        int middle = (low + high) / 2;
        if (IsLess(this[middle], this[low])) Swap(middle, low);
        else if (IsLess(this[high], this[middle])) Swap(middle, high);
        return high - low > 2;
    }

    private int Partition(int low, int high)
    {
        LuaValue pivot = this[(low + high) / 2];
        Swap((low + high) / 2, high - 1);
        for (int up = low, down = high - 1; ; Swap(up, down))
        {
            while (IsLess(this[++up], pivot)) Check(up <= high);
            while (IsLess(pivot, this[--down])) Check(down >= low);
            if (down >= up) continue;
            Swap(high - 1, up);
            return up;
        }
    }

    private void Check(bool isInRange)
    {
        if (!isInRange) throw run.Error("invalid order function for sorting");
    }

    private bool IsLess(LuaValue left, LuaValue right)
    {
        run.Budget.Charge(Cost.Lookup);
        return comparer.IsNil ? run.Operators.IsLess(left, right) : run.Calls.Call(comparer, left, right).IsTrue;
    }

    private void Swap(int first, int second)
    {
        LuaValue value = this[first];
        run.Operators.SetRaw(table, first, this[second]);
        run.Operators.SetRaw(table, second, value);
    }
}
