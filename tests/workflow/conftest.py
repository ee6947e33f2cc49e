from tests.workflow.helpers import project  # noqa: F401
