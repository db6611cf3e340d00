"""Creates the table of receipts."""

from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True
    operations = (
        migrations.CreateModel(
            name="Receipt",
            fields=[
                ("token", models.CharField(max_length=32, primary_key=True, serialize=False)),
                ("body", models.BinaryField()),
                ("job_id", models.BigIntegerField(null=True)),
                ("expires_at", models.DateTimeField(null=True, db_index=True)),
            ],
        ),
    )
