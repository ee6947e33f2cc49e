"""What several files of tests share."""

import logging
from pathlib import Path

from lrtl.clips.tracking.points_file import read_points
from lrtl.commands.segment import segment_clips

OUT = Path("out")


def segment(*paths, **flags):
    segment_clips([*map(Path, paths)], out=OUT, threads=1, **flags)


def shots():
    return {path.parent.name.removesuffix("_objects") for path in OUT.glob("*/objects.json")}


def warnings(caplog):
    return "\n".join(one.message for one in caplog.records if one.levelno == logging.WARNING)


def stop(*_, **__):
    raise KeyboardInterrupt


POINTS = [[12.5, 30], [1040, 7.25]]
IN_FRAMES = {  # 0 and 4
    "plain": "frame,x,y\n0,12.5,30\n4,1040,7.25\n",
    "no header": "0, 12.5, 30\n4, 1040, 7.25",
    "spaces and decimal commas": "  0  12,5   30\n  4 1040 7,25\n",
    "spreadsheet": "sep=;\r\nMy points;;\r\n\r\nY (px);X (px);FRAME;\r\n"
    "30;12,5;0;\r\n7,25;1.040,0;4;\r\n;;;\r\n",
    "quoted decimal commas": '"t","x","y"\n0,"12,5",30\n4,1040,"7,25"\n',
    "tabs": "Frame No\tpos_x\tpos_y\tnote\n0\t12.5\t30\ta, b\n4\t1040\t7.25\n",
    "bars": "| t | x | y |\n|---|---|---|\n| 0 | 12.5 | 30 |\n| 4 | 1040 | 7.25 |\n",
    "NumPy": "# y x t\n3.0e+01 1.25e+01 0.0e+00\n7.25e+00 1.04e+03 4.0e+00\n",
    "comment": "# x and y are pixels\nt,x,y\n0,12.5,30\n# the tail\n4,1040,7.25\n",
    "pandas": ",Frame,X,Y\n0,0,12.5,30\n1,4,1040,7.25\n",
    "ImageJ": " ,Area,Mean,X,Y,Slice\n1,0,9,12.500,30.000,1\n2,0,9,1040.000,7.250,5\n",
    "ImageJ hyperstack": " \tX\tY\tCh\tFrame\n1\t12.500\t30.000\t1\t1\n2\t1040.000\t7.250\t1\t5\n",
    "Manual Tracking": " ,Track n°,Slice n°,X,Y\n1,1,1,12.5,30\n2,2,5,1040,7.25\n",
    "napari": "index,axis-0,axis-1,axis-2\n0.0,0.0,30.0,12.5\n1.0,4.0,7.25,1040.0\n",
    "DeepLabCut": "scorer,,,me,me,me,me\nbodyparts,,,nose,nose,tail,tail\ncoords,,,x,y,x,y\n"
    "labeled-data,m1,img000.png,12.5,30,,\nlabeled-data,m1,img004.png,,,1040,7.25\n",
    "DeepLabCut with animals": "scorer;me;me\nindividuals;a;a\nbodyparts;nose;nose\ncoords;x;y\n"
    "labeled-data\\m1\\img00.png;12,5;30\nlabeled-data\\m1\\img04.png;1040;7,25\n",
    "DeepLabCut's predictions": "scorer,net,net,net\nbodyparts,a,a,a\ncoords,x,y,likelihood\n"
    "0,12.5,30,0.9\n4,1040,7.25,1\n",
    "SLEAP": "track,frame_idx,instance.score,a.score,a.x,a.y,b.1.x,b.1.y\n"
    ",0,,,12.5,30,,\nfly,4,0.9,,NaN,NaN,1040,7.25\n",
    "lrtl track": "point,frame,time,x,y,visibility\n0,0,,12.5,30,1\n1,4,,1040,7.25,1\n",
}


def read(folder, text, encoding="utf-8"):
    (folder / "p.csv").write_bytes(text.encode(encoding))
    return read_points(folder / "p.csv")
