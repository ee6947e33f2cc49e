"""Which stored precision answers which setting."""

# A job that asks for float16 or auto computes in float32 wherever half precision is slow or unsafe.
OUTCOMES = {"float16": ("float32",), "auto": ("float16", "float32", "bfloat16")}
CHECK = "precision_check"  # a store's attribute: how far float16 was from float32 on a sample


def serves(stored: object, wanted: object) -> bool:
    """Tell whether a job with the setting `wanted` may have given an output in `stored`.

    >>> serves("float32", "float16"), serves("float16", "float32")
    (True, False)
    """
    return stored == wanted or stored in OUTCOMES.get(str(wanted), ())
